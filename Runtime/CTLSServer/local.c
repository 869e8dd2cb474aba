/* The certificates of `quell dev --tls`. */
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "context.h"

static bool extend(X509 *certificate, X509V3_CTX *context, int nid, const char *value) {
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, context, nid, value);
    bool is_added = extension && X509_add_ext(certificate, extension, -1);
    X509_EXTENSION_free(extension);
    return is_added;
}

/* Issues a server's certificate, or a self-signed authority if `issuer` is NULL. */
static X509 *issue(const char *name, EVP_PKEY *key, X509 *issuer, EVP_PKEY *signer, int days) {
    X509 *made = X509_new();
    uint64_t serial;
    if (!made) return NULL;
    X509V3_CTX context = {0};
    X509V3_set_ctx(&context, issuer ? issuer : made, made, NULL, NULL, 0);
    bool is_made =
        X509_set_version(made, X509_VERSION_3) &&
        RAND_bytes((unsigned char *)&serial, sizeof serial) == 1 &&
        ASN1_INTEGER_set_uint64(X509_get_serialNumber(made), serial | 1) &&
        X509_gmtime_adj(X509_getm_notBefore(made), -3600) &&
        X509_time_adj_ex(X509_getm_notAfter(made), days, 0, NULL) &&
        X509_NAME_add_entry_by_txt(X509_get_subject_name(made), "CN", MBSTRING_ASC,
                                   (const unsigned char *)name, -1, -1, 0) &&
        X509_set_issuer_name(made, X509_get_subject_name(issuer ? issuer : made)) &&
        X509_set_pubkey(made, key) && extend(made, &context, NID_subject_key_identifier, "hash");
    if (issuer) {
        is_made = is_made && extend(made, &context, NID_authority_key_identifier, "keyid") &&
                  extend(made, &context, NID_key_usage, "critical,digitalSignature") &&
                  extend(made, &context, NID_ext_key_usage, "serverAuth") &&
                  extend(made, &context, NID_subject_alt_name, "DNS:localhost,IP:127.0.0.1,IP:::1");
    } else {
        is_made = is_made && extend(made, &context, NID_basic_constraints, "critical,CA:TRUE") &&
                  extend(made, &context, NID_key_usage, "critical,keyCertSign");
    }
    if (is_made && X509_sign(made, signer, EVP_sha256())) return made;
    X509_free(made);
    return NULL;
}

char *quell_local_certificates(int days) {
    EVP_PKEY *signer = EVP_EC_gen("P-256"), *key = EVP_EC_gen("P-256");
    X509 *authority = signer ? issue("Quell development CA", signer, NULL, signer, days) : NULL;
    X509 *leaf = authority && key ? issue("localhost", key, authority, signer, days) : NULL;
    BIO *output = BIO_new(BIO_s_mem());
    char *text = NULL;
    if (leaf && output && PEM_write_bio_X509(output, authority) && BIO_puts(output, "\f") == 1 &&
        PEM_write_bio_X509(output, leaf) && BIO_puts(output, "\f") == 1 &&
        PEM_write_bio_PrivateKey(output, key, NULL, NULL, 0, NULL, NULL) &&
        BIO_puts(output, "\f") == 1) {
        long bytes = BIO_get_mem_data(output, &text);
        text = strndup(text, (size_t)bytes);
    }
    BIO_free(output);
    X509_free(leaf);
    X509_free(authority);
    EVP_PKEY_free(key);
    EVP_PKEY_free(signer);
    ERR_clear_error();
    return text;
}
