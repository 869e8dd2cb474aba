/* Searches one LMDB table for many keys at once.
 *
 * A lookup waits for one cache miss after another. Here many searches descend the tree in step, so
 * their misses overlap. A search gives up on anything unusual, so finding nothing proves nothing.
 * Page numbers and offsets are checked, because a page may be corrupt. LMDB's data format 1 has:
 *
 *     page    number u64 | 2 bytes | kind u16 | end of offsets u16 | 2 bytes | offsets u16 ...
 *     branch  child page u48 | key length u16 | key                            in a page of kind 1
 *     row     value length u32 | flags u16 | key length u16 | key | value      in a page of kind 2
 *     table   40 bytes | root page u64           stored under its name in the main table
 */
#include <lmdb.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

typedef struct {
    const uint8_t *map;
    size_t page_bytes, last_page, root, depth;
} quell_tree;

typedef struct {
    /* The first 16 bytes of a key, as two big-endian numbers. */
    uint64_t first, second;
    /* The only row that starts with them; untouched if there is none, or may be another. */
    MDB_val key, value;
} quell_search;

enum { QUELL_SEARCHES_IN_STEP = 32, QUELL_DEEPEST_TREE = 32, QUELL_MAIN_TABLE = 1 };

static inline uint64_t quell_load(const uint8_t *bytes, size_t count) {
    uint64_t number = 0;
    memcpy(&number, bytes, count);
    return number;
}

/* Where the map begins, according to the number of the page that contains `inside`. */
static inline uintptr_t quell_map_start(const void *inside, size_t page_bytes) {
    uintptr_t page = (uintptr_t)inside / page_bytes * page_bytes;
    return page - *(const size_t *)page * page_bytes;
}

static inline int quell_is_sought(const uint8_t *row, const quell_search *search) {
    return __builtin_bswap64(quell_load(row + 8, 8)) == search->first &&
           __builtin_bswap64(quell_load(row + 16, 8)) == search->second;
}

/* Ends a search at the first row of a leaf that is not below its key. */
static inline void quell_take_row(
    const uint8_t *page, size_t page_bytes, size_t index, quell_search *search
) {
    size_t offset = 16 + 2 * index;
    if (offset + 4 > quell_load(page + 12, 2)) return;
    size_t at = quell_load(page + offset, 2), next = quell_load(page + offset + 2, 2);
    if (at > page_bytes - 24 || next > page_bytes - 24) return;
    const uint8_t *row = page + at;
    size_t value_bytes = quell_load(row, 4), key_bytes = quell_load(row + 6, 2);
    if (quell_load(row + 4, 2) != 0 || at + 8 + key_bytes + value_bytes > page_bytes) return;
    __builtin_prefetch(row + 64);
    __builtin_prefetch(row + 7 + key_bytes + value_bytes);
    if (!quell_is_sought(row, search) || quell_is_sought(page + next, search)) return;
    search->key = (MDB_val){key_bytes, (void *)(row + 8)};
    search->value = (MDB_val){value_bytes, (void *)(row + 8 + key_bytes)};
}

static inline void quell_descend(const quell_tree *tree, quell_search *keys, int count) {
    struct {
        const uint8_t *page, *node;
        size_t number, low, width;
    } all[QUELL_SEARCHES_IN_STEP], *one, *end = all + count;
    const size_t last_node = tree->page_bytes - 24;
    for (one = all; one < end; one++) one->number = tree->root;
    for (size_t level = 1; level <= tree->depth; level++) {
        for (one = all; one < end; one++) {
            if (one->number > tree->last_page) return;
            one->page = tree->map + one->number * tree->page_bytes;
            __builtin_prefetch(one->page);
            __builtin_prefetch(one->page + 64);
        }
        /* LMDB's own binary search, so that the same nodes are read. A branch has no first key. */
        size_t is_branch = level < tree->depth, remaining = 1;
        for (one = all; one < end; one++) {
            size_t offsets_end = quell_load(one->page + 12, 2);
            if (offsets_end < 18 || offsets_end > last_node) return;
            if (quell_load(one->page + 10, 2) != 2 - is_branch) return;
            one->low = is_branch;
            one->width = (offsets_end - 16) / 2 - is_branch;
        }
        while (remaining) {
            remaining = 0;
            for (one = all; one < end; one++) {
                if (!one->width) continue;
                size_t at = quell_load(one->page + 16 + 2 * (one->low + (one->width - 1) / 2), 2);
                if (at > last_node) return;
                one->node = one->page + at;
                __builtin_prefetch(one->node + 8);
                __builtin_prefetch(one->node + 23);
            }
            for (one = all; one < end; one++) {
                if (!one->width) continue;
                quell_search key = keys[one - all];
                uint64_t first = __builtin_bswap64(quell_load(one->node + 8, 8));
                uint64_t second = __builtin_bswap64(quell_load(one->node + 16, 8));
                size_t is_after =
                    (key.first > first) | ((key.first == first) & (key.second > second));
                one->low += is_after * ((one->width + 1) / 2);
                remaining |= one->width = (one->width - 1 + is_after) / 2;
            }
        }
        for (one = all; one < end; one++) {
            if (!is_branch) {
                quell_take_row(one->page, tree->page_bytes, one->low, &keys[one - all]);
                continue;
            }
            size_t at = quell_load(one->page + 16 + 2 * (one->low - 1), 2);
            if (at > tree->page_bytes - 8) return;
            one->number = quell_load(one->page + at, 8) & 0xFFFFFFFFFFFF;
        }
    }
}

/* Runs at least one search in the snapshot of a reader's cursor on `name`. Moves that cursor. */
static inline void quell_search_all(
    MDB_cursor *cursor, const char *name, quell_search *keys, long count
) {
    MDB_txn *reader = mdb_cursor_txn(cursor);
    uint64_t start[] = {__builtin_bswap64(keys->first), __builtin_bswap64(keys->second)};
    MDB_val table_name = {strlen(name), (void *)name}, table, key = {sizeof start, start}, value;
    MDB_stat about;
    MDB_envinfo file;
    if (mdb_cursor_get(cursor, &key, &value, MDB_SET_RANGE) != 0 ||
        mdb_get(reader, QUELL_MAIN_TABLE, &table_name, &table) != 0 || table.mv_size != 48 ||
        mdb_stat(reader, mdb_cursor_dbi(cursor), &about) != 0 ||
        mdb_env_info(mdb_txn_env(reader), &file) != 0 ||
        about.ms_psize != (unsigned)getpagesize() || about.ms_depth > QUELL_DEEPEST_TREE) return;
    /* Two pages must agree, so that one corrupt page number cannot lead outside the map. */
    uintptr_t map = quell_map_start(table.mv_data, about.ms_psize);
    if (map != quell_map_start(key.mv_data, about.ms_psize)) return;
    quell_tree tree = {(const uint8_t *)map, about.ms_psize, file.me_last_pgno,
                       quell_load((const uint8_t *)table.mv_data + 40, 8), about.ms_depth};
    for (long at = 0; at < count; at += QUELL_SEARCHES_IN_STEP) {
        long group = count - at < QUELL_SEARCHES_IN_STEP ? count - at : QUELL_SEARCHES_IN_STEP;
        quell_descend(&tree, keys + at, (int)group);
    }
}
