// Delays marketing mail from 21:00 to 08:00 in Berlin, and allows three messages a day.

import { TimeZone } from "quell";
import type { CheckContext, Message, Verdict } from "quell";

const zone = new TimeZone("Europe/Berlin");

export default {
  check(message: Message, { now }: CheckContext): Verdict {
    if (message.class === "transactional") return "allow";
    const { hour } = zone.clock(now);
    if (hour >= 21 || hour < 8) return { notBefore: zone.next(8, 0, now) };
    return { atMost: 3 };
  },
};
