/* Declares nothing: the linker uses this target's symbols (portable.c). */
