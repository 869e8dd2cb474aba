/* Scripts/javascript.sh includes this in QuickJS's js_bigint_to_string1, before it reads a digit.
 *
 * In radix 8 and 32, QuickJS would fill up the first digit with bits from beyond the last limb.
 */
if (pos + 1 == r->len) {
    *--q = digits[(r->tab[pos] >> shift) & (radix - 1)];
    continue;
}
