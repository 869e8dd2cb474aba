/* QuickJS includes this header but uses nothing from it, and WASI's libc does not have it. */
