/* What libcrypto knows of certificates, as one question: the package has no X.509. */
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

/* A certificate has no password, and nobody sits at a node's terminal. */
static int quell_no_password(char *buffer, int bytes, int writes, void *context) {
    (void)buffer;
    (void)bytes;
    (void)writes;
    (void)context;
    return -1;
}

/* 1 if the key of one of the certificates, PEM one after the other, has made the signature. */
static inline int quell_is_certified(const void *pem, int pem_bytes, int uses_sha256,
                                     const unsigned char *text, size_t text_bytes,
                                     const unsigned char *signature, size_t signature_bytes) {
    BIO *source = BIO_new_mem_buf(pem, pem_bytes);
    X509 *certificate = NULL;
    int found = 0;
    while (source && !found &&
           (certificate = PEM_read_bio_X509(source, NULL, quell_no_password, NULL))) {
        EVP_PKEY *key = X509_get_pubkey(certificate);
        EVP_MD_CTX *context = EVP_MD_CTX_new();
        const EVP_MD *digest = uses_sha256 ? EVP_sha256() : EVP_sha1();
        found = key && context && EVP_PKEY_base_id(key) == EVP_PKEY_RSA &&
                EVP_DigestVerifyInit(context, NULL, digest, NULL, key) == 1 &&
                EVP_DigestVerify(context, signature, signature_bytes, text, text_bytes) == 1;
        EVP_MD_CTX_free(context);
        EVP_PKEY_free(key);
        X509_free(certificate);
    }
    BIO_free(source);
    ERR_clear_error();
    return found;
}
