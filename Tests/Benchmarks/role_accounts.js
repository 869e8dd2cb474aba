// The rule of Functions/examples/role-accounts, for the references that run on Node.
/* eslint-env node */

const ROLES = new Set(["abuse", "admin", "info", "noreply", "no-reply", "postmaster", "support"]);
const DOMAINS = new Set(require("../../Functions/examples/role-accounts/src/domains.json"));

function rule(address) {
  const at = address.indexOf("@");
  const local = address.slice(0, at), domain = address.slice(at + 1);
  const plus = local.indexOf("+");
  if (ROLES.has(plus < 0 ? local : local.slice(0, plus))) return "deny";
  for (let rest = domain, dot; (dot = rest.indexOf(".")) >= 0; rest = rest.slice(dot + 1)) {
    if (DOMAINS.has(rest)) return "deny";
  }
  return "allow";
}

module.exports = { rule };
