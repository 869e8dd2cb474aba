/* The fields of a context, which context.c fills and session.c reads. */
#include <openssl/err.h>
#include <openssl/ssl.h>

#include "CTLSServer.h"

typedef struct {
    X509 *leaf;
    STACK_OF(X509) *issuers;
    EVP_PKEY *key;
} quell_identity;

struct quell_context {
    SSL_CTX *ssl;
    BIO_METHOD *transport;
    quell_identity *identities;
    int count;
};

/* How OpenSSL reads a session's input and writes its output; NULL if memory is short. */
BIO_METHOD *quell_transport_new(void);

/* The reason for OpenSSL's last error on this thread, whose queue it then clears. */
const char *quell_last_error(void);
