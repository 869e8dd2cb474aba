/* The context lives for one call: it holds the key and nothing that takes time to make. */
#include "ccipher.h"

#include <CCryptoBoringSSL_aead.h>
#include <CCryptoBoringSSL_chacha.h>
#include <CCryptoBoringSSL_digest.h>
#include <CCryptoBoringSSL_err.h>
#include <CCryptoBoringSSL_hkdf.h>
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

void quell_cipher_stream(const void *key, uint64_t offset, uint8_t *bytes, size_t count) {
    for (size_t done = 0; done < count;) {
        uint8_t page[4096] = {0};
        uint64_t nonce[2] = {(offset + done) / sizeof page, 0};
        CRYPTO_chacha_20(page, page, sizeof page, key, (const uint8_t *)nonce, 0);
        size_t start = (offset + done) % sizeof page, used = sizeof page - start;
        if (used > count - done) used = count - done;
        for (size_t at = 0; at < used; at++) bytes[done + at] ^= page[start + at];
        done += used;
    }
}

bool quell_cipher_derive(const uint8_t *secret, size_t secret_bytes, const uint8_t *salt,
                         size_t salt_bytes, const uint8_t *info, size_t info_bytes, uint8_t *out) {
    return HKDF(out, 32, EVP_sha256(), secret, secret_bytes, salt, salt_bytes, info, info_bytes);
}

void quell_cipher_hmac_prepare(const void *key, void *states) {
    for (int pad = 0; pad < 2; pad++) {
        uint8_t block[SHA256_CBLOCK];
        memset(block, pad == 0 ? 0x36 : 0x5c, sizeof block);
        for (int at = 0; at < 32; at++) block[at] ^= ((const uint8_t *)key)[at];
        SHA256_CTX context;
        SHA256_Init(&context);
        SHA256_Update(&context, block, sizeof block);
        memcpy((uint8_t *)states + pad * sizeof context.h, context.h, sizeof context.h);
        OPENSSL_cleanse(block, sizeof block);
    }
}

/* Finishes a hash whose first block gave `state`. */
static void resume(const uint8_t *state, const uint8_t *input, size_t input_bytes, uint8_t *out) {
    SHA256_CTX context;
    SHA256_Init(&context);
    memcpy(context.h, state, sizeof context.h);
    context.Nl = 8 * SHA256_CBLOCK;
    SHA256_Update(&context, input, input_bytes);
    SHA256_Final(out, &context);
}

void quell_cipher_hmac(const void *states, const uint8_t *input, size_t input_bytes, void *out) {
    uint8_t inner[SHA256_DIGEST_LENGTH];
    resume(states, input, input_bytes, inner);
    resume((const uint8_t *)states + 32, inner, sizeof inner, out);
}
