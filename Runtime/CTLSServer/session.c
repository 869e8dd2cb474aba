/* One TLS connection: OpenSSL reads the caller's bytes in place and writes to a temporary buffer.
 *
 * OpenSSL's memory BIOs would copy the input, and would keep a buffer as large as the largest
 * response for as long as the connection is open.
 */
#include <stdlib.h>
#include <string.h>

#include "context.h"

/* Key updates in one read. Each costs a key derivation on a worker thread, and a client needs one
 * per many gigabytes. */
enum { KEY_UPDATES_PER_READ = 4 };

struct quell_session {
    SSL *ssl;
    const uint8_t *input;
    size_t input_bytes;
    uint8_t *output;
    size_t output_bytes, output_room;
    int key_updates;
    const char *cause;
};

static int take_input(BIO *bio, char *into, size_t room, size_t *taken) {
    quell_session *session = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    if (session->key_updates > KEY_UPDATES_PER_READ) return 0;
    if (session->input_bytes == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    *taken = room < session->input_bytes ? room : session->input_bytes;
    memcpy(into, session->input, *taken);
    session->input += *taken;
    session->input_bytes -= *taken;
    return 1;
}

static int add_output(BIO *bio, const char *from, size_t bytes, size_t *added) {
    quell_session *session = BIO_get_data(bio);
    size_t needed = session->output_bytes + bytes;
    if (needed > session->output_room) {
        size_t room = needed + session->output_bytes;
        uint8_t *larger = realloc(session->output, room);
        if (!larger) return 0;
        session->output = larger;
        session->output_room = room;
    }
    memcpy(session->output + session->output_bytes, from, bytes);
    session->output_bytes = needed;
    *added = bytes;
    return 1;
}

static long control(BIO *bio, int command, long number, void *pointer) {
    (void)bio, (void)number, (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

BIO_METHOD *quell_transport_new(void) {
    BIO_METHOD *method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "quell");
    if (!method) return NULL;
    BIO_meth_set_read_ex(method, take_input);
    BIO_meth_set_write_ex(method, add_output);
    BIO_meth_set_ctrl(method, control);
    return method;
}

/* After the handshake, the only handshake message that a client may send is a key update. */
static void count_key_update(int is_sent, int version, int type, const void *message, size_t bytes,
                             SSL *ssl, void *session) {
    (void)version, (void)message, (void)bytes, (void)ssl;
    if (!is_sent && type == SSL3_RT_HANDSHAKE) ((quell_session *)session)->key_updates++;
}

quell_session *quell_session_new(quell_context *context, bool requires_certificate) {
    quell_session *session = calloc(1, sizeof *session);
    SSL *ssl = SSL_new(context->ssl);
    BIO *bio = BIO_new(context->transport);
    if (!session || !ssl || !bio) {
        free(session);
        SSL_free(ssl);
        BIO_free(bio);
        return NULL;
    }
    session->ssl = ssl;
    BIO_set_data(bio, session);
    BIO_set_init(bio, 1);
    SSL_set_bio(ssl, bio, bio);
    SSL_set_accept_state(ssl);
    if (requires_certificate)
        SSL_set_verify(ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    return session;
}

void quell_session_free(quell_session *session) {
    SSL_free(session->ssl);
    free(session->output);
    free(session);
}

int quell_session_handshake(quell_session *session, const uint8_t *input, size_t bytes,
                            size_t *unused) {
    session->input = input;
    session->input_bytes = bytes;
    ERR_clear_error();
    int code = SSL_do_handshake(session->ssl);
    *unused = session->input_bytes;
    session->input_bytes = 0;
    if (code == 1) {
        SSL_set_msg_callback(session->ssl, count_key_update);
        SSL_set_msg_callback_arg(session->ssl, session);
        return QUELL_TLS_DONE;
    }
    if (SSL_get_error(session->ssl, code) == SSL_ERROR_WANT_READ) return QUELL_TLS_MORE;
    long verdict = SSL_get_verify_result(session->ssl);
    session->cause = quell_last_error();
    if (verdict != X509_V_OK) session->cause = X509_verify_cert_error_string(verdict);
    return QUELL_TLS_FAILED;
}

int quell_session_decrypt(quell_session *session, const uint8_t *input, size_t bytes,
                          uint8_t *plain, size_t room, size_t *plain_bytes) {
    session->input = input;
    session->input_bytes = bytes;
    session->key_updates = 0;
    *plain_bytes = 0;
    int result = QUELL_TLS_MORE;
    while (session->input_bytes > 0 || SSL_has_pending(session->ssl)) {
        size_t count = 0;
        if (SSL_read_ex(session->ssl, plain + *plain_bytes, room - *plain_bytes, &count)) {
            *plain_bytes += count;
            continue;
        }
        /* SSL_get_error would report what other users of libcrypto left in this thread's queue. */
        if (SSL_want_read(session->ssl) && session->input_bytes == 0) break;
        bool is_closed = SSL_get_error(session->ssl, 0) == SSL_ERROR_ZERO_RETURN;
        result = is_closed ? QUELL_TLS_CLOSED : QUELL_TLS_FAILED;
        ERR_clear_error();
        break;
    }
    session->input_bytes = 0;
    return session->key_updates > KEY_UPDATES_PER_READ ? QUELL_TLS_FAILED : result;
}

bool quell_session_encrypt(quell_session *session, const uint8_t *plain, size_t bytes) {
    size_t count = 0;
    if (SSL_write_ex(session->ssl, plain, bytes, &count)) return count == bytes;
    ERR_clear_error();
    return false;
}

void quell_session_close(quell_session *session) {
    /* A second call would try to read the client's close_notify. */
    if (SSL_get_shutdown(session->ssl) & SSL_SENT_SHUTDOWN) return;
    if (SSL_shutdown(session->ssl) < 0) ERR_clear_error();
}

const uint8_t *quell_session_output(const quell_session *session, size_t *bytes) {
    *bytes = session->output_bytes;
    return session->output;
}

void quell_session_sent(quell_session *session) {
    free(session->output);
    session->output = NULL;
    session->output_bytes = session->output_room = 0;
}

const char *quell_session_cause(const quell_session *session) {
    return session->cause ? session->cause : "";
}
