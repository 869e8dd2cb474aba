// Turns each change into an update of the CRM contact that the external ID (`ref`) names.

import type { Change, Delivery, Env } from "quell";

export default {
  forward(change: Change, env: Env): Delivery | null {
    // If the tenant stores addresses, `change.address` can find the other contacts.
    if (!change.ref) return null;
    // One record for each reason: removing a bounce must not clear an unsubscribe.
    const list = encodeURIComponent(`${change.stream}:${change.topic}`);
    const until = change.until ?? null;
    return {
      method: "PUT",
      path: `/contacts/${encodeURIComponent(change.ref)}/opt-outs/${list}/${change.reason}`,
      headers: { Authorization: `Bearer ${env.CRM_TOKEN}` },
      // No change follows when a pause expires, so the CRM needs its end.
      json: { active: change.suppressed, until, comment: change.feedback },
    };
  },
};
