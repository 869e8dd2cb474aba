// The rule of Functions/examples/role-accounts, for the references that run on Node.
/* eslint-env node */

const ROLES = new Set(["abuse", "admin", "info", "noreply", "no-reply", "postmaster", "support"]);
const DOMAINS = new Set(require("../../Functions/examples/role-accounts/src/domains.json"));

function rule(address) {
  const [local, domain] = address.split("@");
  if (ROLES.has(local.split("+")[0])) return "deny";
  for (let rest = domain; rest.includes("."); rest = rest.slice(rest.indexOf(".") + 1)) {
    if (DOMAINS.has(rest)) return "deny";
  }
  return "allow";
}

module.exports = { rule };
