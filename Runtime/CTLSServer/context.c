/* Reads certificates and keys from PEM, and chooses among them by the client's SNI name. */
#include "context.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <time.h>

const char *quell_last_error(void) {
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    ERR_clear_error();
    return reason ? reason : "OpenSSL gave no reason";
}

static bool use(SSL *ssl, const quell_identity *identity) {
    return SSL_use_cert_and_key(ssl, identity->leaf, identity->key, identity->issuers, 1) == 1;
}

/* Offers every certificate for this name. A session holds one for each type of key, so a name may
 * have an ECDSA and an RSA certificate; of two with the same type the earlier one is used. */
static bool offer(SSL *ssl, const quell_context *context, const char *name, unsigned flags) {
    bool found = false;
    for (int i = context->count - 1; i >= 0; i--) {
        const quell_identity *identity = &context->identities[i];
        if (X509_check_host(identity->leaf, name, 0, flags, NULL) == 1) found |= use(ssl, identity);
    }
    return found;
}

/* An exact name comes before a wildcard, and a wildcard before the default. */
static int choose(SSL *ssl, void *argument) {
    const quell_context *context = argument;
    const char *name = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
    if (name && offer(ssl, context, name, X509_CHECK_FLAG_NO_WILDCARDS)) return 1;
    if (name && offer(ssl, context, name, 0)) return 1;
    return context->count > 0 && use(ssl, &context->identities[0]);
}

quell_context *quell_context_new(bool requires_tls_1_3) {
    /* OpenSSL must not free its tables at exit while a handshake thread still runs. */
    if (!OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL)) return NULL;
    quell_context *context = calloc(1, sizeof *context);
    if (!context) return NULL;
    SSL_CTX *ssl = context->ssl = SSL_CTX_new(TLS_server_method());
    context->transport = quell_transport_new();
    if (!ssl || !context->transport ||
        !SSL_CTX_set_min_proto_version(ssl, requires_tls_1_3 ? TLS1_3_VERSION : TLS1_2_VERSION) ||
        !SSL_CTX_set_cipher_list(ssl, "ECDHE+AESGCM:ECDHE+CHACHA20")) {
        quell_context_free(context);
        ERR_clear_error();
        return NULL;
    }
    /* Level 2 refuses RSA keys below 2,048 bits and SHA-1 signatures. */
    if (SSL_CTX_get_security_level(ssl) < 2) SSL_CTX_set_security_level(ssl, 2);
    /* Without resumption there is no ticket key to rotate, and every connection is checked against
     * the current client authorities. */
    SSL_CTX_set_options(ssl, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION);
    SSL_CTX_set_num_tickets(ssl, 0);
    SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_mode(ssl, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_read_ahead(ssl, 1);
    /* An intermediate authority may be trusted without its root. */
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(ssl), X509_V_FLAG_PARTIAL_CHAIN);
    SSL_CTX_set_cert_cb(ssl, choose, context);
    return context;
}

static void forget(quell_identity *identity) {
    X509_free(identity->leaf);
    sk_X509_pop_free(identity->issuers, X509_free);
    EVP_PKEY_free(identity->key);
}

void quell_context_free(quell_context *context) {
    for (int i = 0; i < context->count; i++) forget(&context->identities[i]);
    free(context->identities);
    SSL_CTX_free(context->ssl);
    BIO_meth_free(context->transport);
    free(context);
}

/* Notes that a key is encrypted, instead of asking for its password on a terminal. */
static int no_password(char *buffer, int bytes, int writes, void *was_asked) {
    (void)buffer, (void)bytes, (void)writes;
    if (was_asked) *(bool *)was_asked = true;
    return -1;
}

/* Reads all certificates of a file. One that is damaged or cut short fails the whole file. */
static const char *read_certificates(const uint8_t *pem, size_t bytes, STACK_OF(X509) *all) {
    if (bytes == 0) return "is empty";
    BIO *input = BIO_new_mem_buf(pem, (int)bytes);
    if (!input || !all) return BIO_free(input), "out of memory";
    ERR_clear_error();
    for (X509 *next; (next = PEM_read_bio_X509(input, NULL, no_password, NULL));)
        if (!sk_X509_push(all, next)) X509_free(next);
    bool is_at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
    ERR_clear_error();
    BIO_free(input);
    if (!is_at_end) return "contains a certificate that is damaged or cut short";
    if (sk_X509_num(all) > 0) return NULL;
    return "contains no PEM certificate (-----BEGIN CERTIFICATE-----); convert a DER, PKCS #12 or "
           "UTF-16 file first";
}

static const char *read_key(const uint8_t *pem, size_t bytes, EVP_PKEY **key) {
    if (bytes == 0) return "is empty";
    BIO *input = BIO_new_mem_buf(pem, (int)bytes);
    bool is_encrypted = false;
    *key = input ? PEM_read_bio_PrivateKey(input, NULL, no_password, &is_encrypted) : NULL;
    BIO_free(input);
    ERR_clear_error();
    if (*key) return NULL;
    if (is_encrypted) return "the key is encrypted; remove its password with `openssl pkey`";
    return "contains no usable PEM private key (-----BEGIN PRIVATE KEY-----)";
}

static int64_t seconds(const ASN1_TIME *time) {
    struct tm parts;
    return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;
}

/* Finds now what would otherwise fail every handshake. */
static const char *judge(quell_context *context, quell_identity *identity, bool *is_key_fault) {
    if (X509_check_private_key(identity->leaf, identity->key) != 1) {
        ERR_clear_error();
        *is_key_fault = true;
        return "the key does not match the first certificate of the chain";
    }
    if (!(X509_get_extended_key_usage(identity->leaf) & XKU_SSL_SERVER))
        return "the certificate is not for servers: its extended key usage lacks serverAuth";
    SSL *trial = SSL_new(context->ssl);
    const char *cause = trial && use(trial, identity) ? NULL : quell_last_error();
    SSL_free(trial);
    return cause;
}

const char *quell_context_add(quell_context *context, const uint8_t *chain, size_t chain_bytes,
                              const uint8_t *key, size_t key_bytes, quell_certificate *found) {
    quell_identity identity = {.issuers = sk_X509_new_null()};
    const char *cause = read_certificates(chain, chain_bytes, identity.issuers);
    found->is_key_fault = false;
    if (!cause) {
        identity.leaf = sk_X509_shift(identity.issuers);
        cause = read_key(key, key_bytes, &identity.key);
        found->is_key_fault = cause != NULL;
    }
    if (!cause) cause = judge(context, &identity, &found->is_key_fault);
    quell_identity *all =
        cause ? NULL : realloc(context->identities, (context->count + 1) * sizeof identity);
    if (!all) {
        forget(&identity);
        return cause ? cause : "out of memory";
    }
    context->identities = all;
    all[context->count++] = identity;
    found->not_before = seconds(X509_get0_notBefore(identity.leaf));
    found->not_after = seconds(X509_get0_notAfter(identity.leaf));
    found->is_cut_short = false;
    for (int i = 0; i < sk_X509_num(identity.issuers); i++) {
        const X509 *issuer = sk_X509_value(identity.issuers, i);
        int64_t from = seconds(X509_get0_notBefore(issuer));
        int64_t to = seconds(X509_get0_notAfter(issuer));
        if (from > found->not_before) found->not_before = from;
        if (to < found->not_after) found->not_after = to, found->is_cut_short = true;
    }
    return NULL;
}

const char *quell_context_trust(quell_context *context, const uint8_t *pem, size_t bytes) {
    STACK_OF(X509) *all = sk_X509_new_null();
    const char *cause = read_certificates(pem, bytes, all);
    for (int i = 0; !cause && i < sk_X509_num(all); i++) {
        X509 *authority = sk_X509_value(all, i);
        if (!X509_STORE_add_cert(SSL_CTX_get_cert_store(context->ssl), authority) ||
            !SSL_CTX_add_client_CA(context->ssl, authority))
            cause = quell_last_error();
    }
    sk_X509_pop_free(all, X509_free);
    return cause;
}
