/* The server side of TLS with OpenSSL, as functions from bytes to bytes.
 *
 * OpenSSL never sees a socket or a file. A function that returns `const char *` returns NULL on
 * success, and otherwise a static text that names the cause.
 */
#ifndef QUELL_CTLSSERVER_H
#define QUELL_CTLSSERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Certificates and protocol settings. Once it is filled, any number of threads may use it. */
typedef struct quell_context quell_context;

/* One connection, for one thread at a time. Its context must outlive it. */
typedef struct quell_session quell_session;

/* The result of a step of a session. */
enum { QUELL_TLS_DONE, QUELL_TLS_MORE, QUELL_TLS_CLOSED, QUELL_TLS_FAILED };

/* What quell_context_add found out about a certificate. Times are seconds since 1970. */
typedef struct {
    /* The period in which the certificate and all intermediates in its file are valid. */
    int64_t not_before, not_after;
    /* An intermediate expires before the certificate itself. */
    bool is_cut_short;
    /* The returned cause concerns the key, not the chain. */
    bool is_key_fault;
} quell_certificate;

/* Returns NULL if OpenSSL cannot be initialized. */
quell_context *quell_context_new(bool requires_tls_1_3);
void quell_context_free(quell_context *context);

/* Adds a PEM chain, leaf first, with its PEM key. The first one added is the default. */
const char *quell_context_add(quell_context *context, const uint8_t *chain, size_t chain_bytes,
                              const uint8_t *key, size_t key_bytes, quell_certificate *found);

/* Accepts client certificates that one of these PEM certificates has issued. */
const char *quell_context_trust(quell_context *context, const uint8_t *pem, size_t bytes);

/* Returns NULL if memory is short. */
quell_session *quell_session_new(quell_context *context, bool requires_certificate);
void quell_session_free(quell_session *session);

/* Continues the handshake. `*unused` is how many bytes at the end of `input` it did not need. */
int quell_session_handshake(quell_session *session, const uint8_t *input, size_t bytes,
                            size_t *unused);

/* Decrypts all of `input`. `room` must be at least `bytes` plus two records of 17 KiB. */
int quell_session_decrypt(quell_session *session, const uint8_t *input, size_t bytes,
                          uint8_t *plain, size_t room, size_t *plain_bytes);

/* Appends encrypted bytes, or the close_notify alert, to the output. */
bool quell_session_encrypt(quell_session *session, const uint8_t *plain, size_t bytes);
void quell_session_close(quell_session *session);

/* The bytes to send, valid until quell_session_sent frees them. */
const uint8_t *quell_session_output(const quell_session *session, size_t *bytes);
void quell_session_sent(quell_session *session);

/* Why the handshake returned QUELL_TLS_FAILED. */
const char *quell_session_cause(const quell_session *session);

/* Creates a certificate authority and a certificate for localhost that it has signed.
 *
 * Returns the authority's certificate, the certificate and its key as PEM, in this order and each
 * followed by a form feed, or NULL. The caller frees the text. The authority's key is discarded.
 */
char *quell_local_certificates(int days);

#endif
