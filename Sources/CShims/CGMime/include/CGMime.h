/* Reads a mail with GMime 3.2, and tells what it finds piece by piece.
 *
 * The library is opened when the first mail is read, not linked: a node that takes no mail needs
 * neither it nor what it brings along (GLib, GPGME). Its few functions are declared in cgmime.c.
 */
#ifndef QUELL_CGMIME_H
#define QUELL_CGMIME_H

#include <stddef.h>
#include <stdint.h>

/* What a piece is. */
enum {
    /* A field of the mail's header, unfolded, its encoded words as UTF-8. */
    QUELL_MAIL_FIELD = 0,
    /* The address in From, where it names one person. */
    QUELL_MAIL_AUTHOR = 1,
    /* A part: its type is the name; a text as UTF-8, a report as it came, all else empty. */
    QUELL_MAIL_PART = 2
};

/* Called for each piece; depth counts the messages around it: 0 is the mail itself. */
typedef void (*quell_mail_sink)(
    void *context, int kind, int depth, const char *name, const uint8_t *bytes, size_t count);

/* Opens the library; NULL once that is done, else what is wrong. */
const char *quell_mail_open(void);

/* From now on this process opens no file and no socket, and takes 1 GiB at most. */
void quell_mail_confine(void);

/* Reads a mail; 0 if it is none. At most `parts` parts are told. */
int quell_mail_read(
    const uint8_t *bytes, size_t count, int parts, quell_mail_sink sink, void *context);

/* Writes a header's value with its encoded words (RFC 2047) as UTF-8; the number of bytes. */
size_t quell_mail_decode(const char *value, uint8_t *out, size_t room);

#endif
