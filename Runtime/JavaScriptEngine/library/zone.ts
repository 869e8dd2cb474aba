// Time zones, from the table that FunctionKit uses. It holds today's rules and no history.

import { natives } from "./natives";

const MINUTE = 60_000;
const DAY = 86_400_000;

interface Clock {
  year: number; month: number; day: number; weekday: number; hour: number; minute: number;
}

export class TimeZone {
  /** Minutes east of UTC; with daylight saving time, the rest as in ZoneTable.swift. */
  private readonly rule: number[];

  constructor(readonly name: string) {
    const rule = natives.zoneRule(name);
    if (rule === undefined) throw new RangeError(`unknown time zone "${name}"`);
    this.rule = rule.split(",").map(Number);
  }

  /** The wall clock at a change, whose month, week, weekday and minute start at `at`. */
  private change(year: number, at: number): number {
    const [month, week, weekday, minute] = this.rule.slice(at);
    const first = Date.UTC(year, month - 1) / DAY;
    let day = first + (weekday - (first + 4) % 7 + 7) % 7 + (week - 1) * 7;
    if (day >= Date.UTC(year, month) / DAY) day -= 7;
    return day * DAY + minute * MINUTE;
  }

  offset(time: Date | number = Date.now()): number {
    const [standard, shift] = this.rule;
    if (!shift) return standard;
    if (Number(time) < this.rule[10] * DAY) return standard + shift;
    const year = new Date(time).getUTCFullYear();
    const begin = this.change(year, 2) - standard * MINUTE;
    const end = this.change(year, 6) - (standard + shift) * MINUTE;
    const at = Number(time);
    const isShifted = begin < end ? begin <= at && at < end : at < end || begin <= at;
    return isShifted ? standard + shift : standard;
  }

  clock(time: Date | number = Date.now()): Clock {
    const wall = new Date(Number(time) + this.offset(time) * MINUTE);
    return {
      year: wall.getUTCFullYear(), month: wall.getUTCMonth() + 1, day: wall.getUTCDate(),
      weekday: wall.getUTCDay(), hour: wall.getUTCHours(), minute: wall.getUTCMinutes(),
    };
  }

  next(hour: number, minute = 0, after: Date | number = Date.now()): Date {
    const offset = this.offset(after) * MINUTE;
    const wall = Number(after) + offset;
    let wanted = wall - wall % DAY + (hour * 60 + minute) * MINUTE;
    if (wanted <= wall) wanted += DAY;
    // The clocks may change before then.
    const first = wanted - offset;
    const second = wanted - this.offset(first) * MINUTE;
    const exists = second + this.offset(second) * MINUTE === wanted;
    return new Date(exists ? second : Math.max(first, second));
  }
}
