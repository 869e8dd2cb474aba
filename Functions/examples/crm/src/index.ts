// Turns each change into an update of the CRM contact that the external ID (`ref`) names.

import type { Change, Delivery, Env } from "quell";

export default {
  forward(change: Change, env: Env): Delivery | null {
    // The feed has no addresses, so the CRM cannot find a recipient without an external ID.
    if (!change.ref) return null;
    // One record for each reason: removing a bounce must not clear an unsubscribe.
    const list = encodeURIComponent(`${change.stream}:${change.topic}`);
    return {
      method: "PUT",
      path: `/contacts/${encodeURIComponent(change.ref)}/opt-outs/${list}/${change.reason}`,
      headers: { Authorization: `Bearer ${env.CRM_TOKEN}` },
      json: { active: change.suppressed, comment: change.feedback },
    };
  },
};
