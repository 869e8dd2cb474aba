/* The context lives for one call: it holds the key and nothing that takes time to make. */
#include "ccipher.h"

#include <CCryptoBoringSSL_aead.h>
#include <CCryptoBoringSSL_err.h>
#include <CCryptoBoringSSL_mem.h>
#include <CCryptoBoringSSL_sha2.h>
#include <string.h>

bool quell_cipher_run(bool seals, const void *key, const uint8_t *input, size_t input_bytes,
                      const uint8_t *header, size_t header_bytes, const uint8_t *nonce,
                      size_t nonce_bytes, uint8_t *out, size_t *written) {
    EVP_AEAD_CTX context;
    *written = 0;
    bool is_done = EVP_AEAD_CTX_init(&context, EVP_aead_chacha20_poly1305(), key, 32, 16, NULL) &&
                   (seals ? EVP_AEAD_CTX_seal : EVP_AEAD_CTX_open)(
                       &context, out, written, input_bytes + 16, nonce, nonce_bytes, input,
                       input_bytes, header, header_bytes);
    EVP_AEAD_CTX_cleanup(&context);
    if (!is_done) ERR_clear_error();
    return is_done;
}

static void keyed_hash(const uint8_t *key, uint8_t mask, const uint8_t *input, size_t input_bytes,
                       uint8_t *out) {
    uint8_t block[SHA256_CBLOCK];
    memset(block, mask, sizeof block);
    for (int at = 0; at < 32; at++) block[at] ^= key[at];
    SHA256_CTX context;
    SHA256_Init(&context);
    SHA256_Update(&context, block, sizeof block);
    SHA256_Update(&context, input, input_bytes);
    SHA256_Final(out, &context);
    OPENSSL_cleanse(block, sizeof block);
}

void quell_cipher_hmac(const void *key, const uint8_t *input, size_t input_bytes, uint8_t *out) {
    uint8_t inner[SHA256_DIGEST_LENGTH];
    keyed_hash(key, 0x36, input, input_bytes, inner);
    keyed_hash(key, 0x5c, inner, sizeof inner, out);
}
