// BigInt operations on seeded operands, one result on each line. test_js_bigint.py compares
// Quell's engine with Node.js.

export function results(seed) {
  let state = seed;
  function random(count) {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor(state / 2 ** 32 * count);
  }
  const pick = (list) => list[random(list.length)];
  // Most mistakes are at the ends of the engine's 32-bit limbs.
  const bits = () => Math.max(0, pick([32 * random(6) + random(3) - 1, random(170)]));
  function operand() {
    const digits = Array.from({ length: bits() }, () => random(2)).join("");
    const size = pick([BigInt(`0b0${digits}`), (1n << BigInt(bits())) + BigInt(random(3) - 1)]);
    return random(2) ? size : -size;
  }

  return Array.from({ length: 100 }, () => {
    const a = operand(), b = operand(), width = bits(), radix = pick([8, 32, 2 + random(35)]);
    const number = pick([Number(a), Number(b), Number(b) / 3, -0.5, -Infinity, NaN]);
    return [
      a, b, width, radix, BigInt.asUintN(width, a), BigInt.asIntN(width, a), a.toString(radix),
      a < number, a <= number, a > number, number >= a, a < b, a === b, BigInt(Number(a)),
      a + b, a - b, a * b, b && a / b, b && a % b, a ** 3n, a & b, a | b, a ^ b, ~a,
      a << BigInt(width), a >> BigInt(width), BigInt(String(a)), BigUint64Array.of(a)[0],
      BigInt64Array.of(a)[0], new Set([a, a + b - b, BigInt(String(a))]).size].join(" ");
  }).join("\n");
}

export default { fetch: (request, env, { path }) => new Response(results(Number(path))) };
