/* The part of GMime's interface that Quell uses, by dlsym, and a walk over what it has parsed.
 *
 * GLib's types are opaque here but for GByteArray, whose two members are public. A process reads
 * mails one after the other and ends after some thousand of them; so what GMime remembers by itself
 * is never more than that.
 */
#include "CGMime.h"

#include <dlfcn.h>
#include <iconv.h>
#include <string.h>
#include <strings.h>
#include <sys/resource.h>

typedef struct { uint8_t *bytes; unsigned int count; } byte_array;

/* Result, name, parameters. */
#define QUELL_GMIME(F) \
    F(void, g_mime_init, (void)) \
    F(void *, g_mime_stream_mem_new, (void)) \
    F(void *, g_mime_stream_mem_new_with_buffer, (const char *, size_t)) \
    F(byte_array *, g_mime_stream_mem_get_byte_array, (void *)) \
    F(void *, g_mime_parser_new_with_stream, (void *)) \
    F(void *, g_mime_parser_construct_message, (void *, void *)) \
    F(void *, g_mime_message_get_mime_part, (void *)) \
    F(void *, g_mime_message_get_from, (void *)) \
    F(int, internet_address_list_length, (void *)) \
    F(void *, internet_address_list_get_address, (void *, int)) \
    F(size_t, internet_address_mailbox_get_type, (void)) \
    F(const char *, internet_address_mailbox_get_addr, (void *)) \
    F(void *, g_mime_object_get_header_list, (void *)) \
    F(int, g_mime_header_list_get_count, (void *)) \
    F(void *, g_mime_header_list_get_header_at, (void *, int)) \
    F(const char *, g_mime_header_get_name, (void *)) \
    F(const char *, g_mime_header_get_value, (void *)) \
    F(const char *, g_mime_header_get_raw_value, (void *)) \
    F(char *, g_mime_utils_header_decode_text, (void *, const char *)) \
    F(void *, g_mime_object_get_content_type, (void *)) \
    F(char *, g_mime_content_type_get_mime_type, (void *)) \
    F(size_t, g_mime_multipart_get_type, (void)) \
    F(int, g_mime_multipart_get_count, (void *)) \
    F(void *, g_mime_multipart_get_part, (void *, int)) \
    F(const char *, g_mime_multipart_get_prologue, (void *)) \
    F(size_t, g_mime_message_part_get_type, (void)) \
    F(void *, g_mime_message_part_get_message, (void *)) \
    F(size_t, g_mime_text_part_get_type, (void)) \
    F(char *, g_mime_text_part_get_text, (void *)) \
    F(size_t, g_mime_part_get_type, (void)) \
    F(void *, g_mime_part_get_content, (void *)) \
    F(long, g_mime_data_wrapper_write_to_stream, (void *, void *)) \
    F(int, g_type_check_instance_is_a, (void *, size_t)) \
    F(void, g_object_unref, (void *)) \
    F(void, g_free, (void *))

#define QUELL_FIELD(RESULT, NAME, PARAMETERS) RESULT (*NAME) PARAMETERS;
static struct { QUELL_GMIME(QUELL_FIELD) } gmime;
static int is_open;

const char *quell_mail_open(void) {
    if (is_open) return NULL;
    void *library = dlopen("libgmime-3.0.so.0", RTLD_NOW | RTLD_LOCAL);
    if (!library) return dlerror();
#define QUELL_FIND(RESULT, NAME, PARAMETERS) \
    *(void **)&gmime.NAME = dlsym(library, #NAME); \
    if (!gmime.NAME) return "the library lacks " #NAME;
    QUELL_GMIME(QUELL_FIND)
    gmime.g_mime_init();
    is_open = 1;
    return NULL;
}

/* What turns other character sets into UTF-8 is a file for each, and read when it is first needed:
 * those of Debian's libc that mail programs have written in the last decades. */
void quell_mail_confine(void) {
    static const char *const names[] = {
        "ISO-8859-1", "ISO-8859-2", "ISO-8859-5", "ISO-8859-7", "ISO-8859-8", "ISO-8859-9",
        "ISO-8859-15", "CP1250", "CP1251", "CP1252", "CP1253", "CP1254", "CP1255", "CP1256",
        "KOI8-R", "KOI8-U", "ISO-2022-JP", "EUC-JP", "SJIS", "CP932", "EUC-KR", "UHC",
        "ISO-2022-KR", "GB18030", "GBK", "EUC-CN", "BIG5", "BIG5-HKSCS", "TIS-620", "UTF-7",
        "UTF-16" };
    /* Never closed: with the last user of it a file is unloaded. */
    for (size_t at = 0; at < sizeof names / sizeof *names; at++) iconv_open("UTF-8", names[at]);
    struct rlimit files = { 0, 0 }, memory = { 1 << 30, 1 << 30 };
    setrlimit(RLIMIT_NOFILE, &files);
    setrlimit(RLIMIT_AS, &memory);
}

struct walk { int parts; quell_mail_sink sink; void *context; };

static int is(void *object, size_t type) { return gmime.g_type_check_instance_is_a(object, type); }

static void tell(
    struct walk *walk, int kind, int depth, const char *name, const void *bytes, size_t count) {
    walk->sink(walk->context, kind, depth, name, bytes ? bytes : "", bytes ? count : 0);
}

static void tell_message(struct walk *walk, void *message, int depth, int nesting);

/* nesting bounds the stack: a mail program writes three or four levels. */
static void tell_part(struct walk *walk, void *part, int depth, int nesting) {
    if (!part || nesting > 16 || walk->parts <= 0) return;
    if (is(part, gmime.g_mime_multipart_get_type())) {
        int count = gmime.g_mime_multipart_get_count(part);
        /* With a wrong or missing boundary, all of the content is the prologue. */
        const char *all = count == 0 ? gmime.g_mime_multipart_get_prologue(part) : NULL;
        if (all) {
            walk->parts--;
            tell(walk, QUELL_MAIL_PART, depth, "text/plain", all, strlen(all));
        }
        for (int at = 0; at < count && walk->parts > 0; at++)
            tell_part(walk, gmime.g_mime_multipart_get_part(part, at), depth, nesting + 1);
        return;
    }
    walk->parts--;
    char *type = gmime.g_mime_content_type_get_mime_type(
        gmime.g_mime_object_get_content_type(part));
    const char *name = type ? type : "";
    if (is(part, gmime.g_mime_message_part_get_type())) {
        tell(walk, QUELL_MAIL_PART, depth, name, NULL, 0);
        void *message = gmime.g_mime_message_part_get_message(part);
        if (message) tell_message(walk, message, depth + 1, nesting + 1);
    } else if (is(part, gmime.g_mime_text_part_get_type())) {
        char *text = gmime.g_mime_text_part_get_text(part);
        tell(walk, QUELL_MAIL_PART, depth, name, text, text ? strlen(text) : 0);
        gmime.g_free(text);
    } else if (is(part, gmime.g_mime_part_get_type()) && !strncasecmp(name, "message/", 8)) {
        void *stream = gmime.g_mime_stream_mem_new();
        void *content = gmime.g_mime_part_get_content(part);
        if (content) gmime.g_mime_data_wrapper_write_to_stream(content, stream);
        byte_array *array = gmime.g_mime_stream_mem_get_byte_array(stream);
        tell(walk, QUELL_MAIL_PART, depth, name, array->bytes, array->count);
        gmime.g_object_unref(stream);
    } else {
        tell(walk, QUELL_MAIL_PART, depth, name, NULL, 0);
    }
    gmime.g_free(type);
}

static void tell_message(struct walk *walk, void *message, int depth, int nesting) {
    void *fields = gmime.g_mime_object_get_header_list(message);
    int count = gmime.g_mime_header_list_get_count(fields);
    for (int at = 0; at < count; at++) {
        void *field = gmime.g_mime_header_list_get_header_at(fields, at);
        const char *name = gmime.g_mime_header_get_name(field);
        /* Decoded, an encoded word in a stranger's address would become the server's own words. */
        const char *value = name && !strcasecmp(name, "Authentication-Results")
            ? gmime.g_mime_header_get_raw_value(field) : gmime.g_mime_header_get_value(field);
        if (name && value) tell(walk, QUELL_MAIL_FIELD, depth, name, value, strlen(value));
    }
    void *authors = gmime.g_mime_message_get_from(message);
    if (authors && gmime.internet_address_list_length(authors) == 1) {
        void *author = gmime.internet_address_list_get_address(authors, 0);
        if (is(author, gmime.internet_address_mailbox_get_type())) {
            const char *address = gmime.internet_address_mailbox_get_addr(author);
            if (address) tell(walk, QUELL_MAIL_AUTHOR, depth, "", address, strlen(address));
        }
    }
    tell_part(walk, gmime.g_mime_message_get_mime_part(message), depth, nesting + 1);
}

int quell_mail_read(
    const uint8_t *bytes, size_t count, int parts, quell_mail_sink sink, void *context) {
    if (!is_open) return 0;
    void *stream = gmime.g_mime_stream_mem_new_with_buffer((const char *)bytes, count);
    void *parser = gmime.g_mime_parser_new_with_stream(stream);
    void *message = gmime.g_mime_parser_construct_message(parser, NULL);
    if (message) {
        struct walk walk = { parts, sink, context };
        tell_message(&walk, message, 0, 0);
        gmime.g_object_unref(message);
    }
    gmime.g_object_unref(parser);
    gmime.g_object_unref(stream);
    return message != NULL;
}

size_t quell_mail_decode(const char *value, uint8_t *out, size_t room) {
    char *text = is_open ? gmime.g_mime_utils_header_decode_text(NULL, value) : NULL;
    if (!text) return 0;
    size_t count = strnlen(text, room);
    memcpy(out, text, count);
    gmime.g_free(text);
    return count;
}
