/* OpenSSL's client side of TLS, with what it has as macros as functions. */
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdlib.h>

/* A session that proves the other side's certificate for a host, or under any name if `host` is
 * empty; NULL where memory is short. */
static inline SSL *quell_tls_session(SSL_CTX *context, const char *host) {
    SSL *session = SSL_new(context);
    X509_VERIFY_PARAM *rules;
    if (!session) return NULL;
    rules = SSL_get0_param(session);
    SSL_set_verify(session, SSL_VERIFY_PEER, NULL);
    SSL_set_connect_state(session);
    if (!*host) return session;
    /* An address is in the certificate as such, and is never asked for by name (RFC 6066). */
    if (X509_VERIFY_PARAM_set1_ip_asc(rules, host) == 1) return session;
    if (SSL_set1_host(session, host) == 1 && SSL_set_tlsext_host_name(session, host) == 1)
        return session;
    SSL_free(session);
    return NULL;
}

/* Days for which every certificate of the other side's chain is still good; -1 without one. */
static inline int quell_tls_days(const SSL *session) {
    STACK_OF(X509) *chain = SSL_get0_verified_chain(session);
    int fewest = -1;
    for (int at = 0; chain && at < sk_X509_num(chain); at++) {
        int days = 0, seconds = 0;
        const ASN1_TIME *end = X509_get0_notAfter(sk_X509_value(chain, at));
        if (ASN1_TIME_diff(&days, &seconds, NULL, end) != 1) return -1;
        if (at == 0 || days < fewest) fewest = days;
    }
    return fewest;
}

/* A context for at least TLS 1.2 that trusts nobody yet. */
static inline SSL_CTX *quell_tls_context(void) {
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    if (!context || SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1) return context;
    SSL_CTX_free(context);
    return NULL;
}

/* Trusts the authorities in a PEM file, also intermediate ones; 1 on success. */
static inline int quell_tls_trust(SSL_CTX *context, const char *path) {
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
    return SSL_CTX_load_verify_file(context, path);
}

/* Trusts the system's authorities, or those of SSL_CERT_FILE and SSL_CERT_DIR. The tarball has
 * Debian's OpenSSL, whose default paths do not exist on other distributions. */
static inline void quell_tls_trust_system(SSL_CTX *context) {
    const char *bundles[] = {
        X509_get_default_cert_file(),
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* RHEL, Fedora, Amazon Linux */
        "/etc/pki/tls/certs/ca-bundle.crt",                  /* their older name */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
        "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Arch */
    };
    if (getenv("SSL_CERT_FILE") || getenv("SSL_CERT_DIR")) {
        SSL_CTX_set_default_verify_paths(context);
        return;
    }
    SSL_CTX_set_default_verify_dir(context);
    SSL_CTX_set_default_verify_store(context);
    for (size_t i = 0; i < sizeof bundles / sizeof *bundles; i++)
        if (SSL_CTX_load_verify_file(context, bundles[i]) == 1) break;
    ERR_clear_error();
}

/* Trusts only the first certificate in a PEM file, even after it has expired; 1 on success. */
static inline int quell_tls_pin(SSL_CTX *context, const char *path) {
    BIO *file = BIO_new_file(path, "r");
    X509 *first = file ? PEM_read_bio_X509(file, NULL, NULL, (void *)"") : NULL;
    int is_added = first && X509_STORE_add_cert(SSL_CTX_get_cert_store(context), first) == 1;
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context),
                                X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_NO_CHECK_TIME);
    X509_free(first);
    BIO_free(file);
    return is_added;
}

/* Loads the key of the client's certificate without asking for a password; 1 on success. */
static inline int quell_tls_use_key(SSL_CTX *context, const char *path) {
    SSL_CTX_set_default_passwd_cb_userdata(context, (void *)"");
    return SSL_CTX_use_PrivateKey_file(context, path, SSL_FILETYPE_PEM) == 1 &&
           SSL_CTX_check_private_key(context) == 1;
}
