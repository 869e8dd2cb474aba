// The lookup tables of function.yaml. The class is a global, so that a rule that uses a table does
// not need the module "quell", which makes each call slower.

import { natives } from "./natives";

export class LookupTable {
  readonly has: (key: unknown) => unknown;
  readonly get: (key: unknown) => unknown;

  constructor(name: string) {
    this.has = natives.tableMethod(String(name), false);
    this.get = natives.tableMethod(String(name), true);
    this.has("");  // throws if there is no such table
  }
}
