/* Scripts/javascript.sh includes this in QuickJS's js_bigint_float64_cmp, where a BigInt with the
 * exponent `f` and a number with the exponent `e` have the same sign.
 *
 * QuickJS would take the one with the larger exponent for the larger, even if both are negative.
 */
if (a_sign && f != e) return f < e ? 1 : -1;
