/* Scripts/javascript.sh includes this in QuickJS's js_bigint_asUintN, before it returns `res`.
 *
 * QuickJS would return a negative number from `BigInt.asUintN` if the argument is negative and has
 * no more than `bits` bits, or if the result's highest bit is also the highest of a limb.
 */
JSBigIntBuf buffer;
JSBigInt *low = JS_ToBigIntBuf(ctx, &buffer, res);
if (!asIntN && js_bigint_sign(low)) {
    int last = min_int64(bits / JS_LIMB_BITS, JS_BIGINT_MAX_SIZE);
    JSBigInt *whole = js_bigint_new(ctx, last + 1);
    for (int at = 0; whole && at <= last; at++) whole->tab[at] = at < low->len ? low->tab[at] : -1;
    JS_FreeValue(ctx, res);
    if (!whole) return JS_EXCEPTION;
    whole->tab[last] &= ((js_limb_t)1 << bits % JS_LIMB_BITS) - 1;
    return JS_CompactBigInt(ctx, js_bigint_normalize(ctx, whole));
}
