/* ChaCha20-Poly1305 of the BoringSSL inside swift-crypto. Its own headers stay in cipher.c: they
 * name the same types as those of libcrypto, and no Swift module may see both.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Seals or opens under a key of 32 bytes; `out` has room for the input and 16 bytes more.
 * False, and 0 bytes written, for what does not open and for a nonce that has not 12 bytes. */
bool quell_cipher_run(bool seals, const void *key, const uint8_t *input, size_t input_bytes,
                      const uint8_t *header, size_t header_bytes, const uint8_t *nonce,
                      size_t nonce_bytes, uint8_t *out, size_t *written);

/* XORs bytes with the ChaCha20 stream of a key of 32 bytes, from any offset of that stream. */
void quell_cipher_stream(const void *key, uint64_t offset, uint8_t *bytes, size_t count);

/* Writes 32 bytes of HKDF-SHA-256 (RFC 5869); false if the library fails. */
bool quell_cipher_derive(const uint8_t *secret, size_t secret_bytes, const uint8_t *salt,
                         size_t salt_bytes, const uint8_t *info, size_t info_bytes, uint8_t *out);

/* Writes the 64 bytes of SHA-256's states after the two pads of an HMAC key of 32 bytes. */
void quell_cipher_hmac_prepare(const void *key, void *states);

/* Writes the 32 bytes of HMAC-SHA-256 (RFC 2104) from those states. Allocates nothing. */
void quell_cipher_hmac(const void *states, const uint8_t *input, size_t input_bytes, void *out);
