// Replaces QUELL_UNSUBSCRIBE_URL in text, and refuses it where the link would not work.

const NAME = "QUELL_UNSUBSCRIBE_URL";
/** Text that was wrapped can have a line break anywhere. */
const WORD = [...NAME].join("\\s*");
/** Editors add `http://` and `/` to what they take for a host name. */
const PLACEHOLDER = new RegExp(`(https?://)${WORD}/?|${WORD}`, "gi");

export function hasPlaceholder(text: string): boolean {
  return text.search(PLACEHOLDER) >= 0;
}

export function cannotReplace(place: string): TypeError {
  return new TypeError(`cannot replace ${NAME} ${place}`);
}

/** An empty `url` means that the message has no link. */
export function replacePlaceholder(text: string, url: string): string {
  return text.replace(PLACEHOLDER, (found: string, scheme: string | undefined, at: number) => {
    if (!url) {
      throw cannotReplace("in a message that is sent without a check, or without a `public_url`");
    }
    const continuesText = !scheme && /[\w/]/.test(text.charAt(at - 1));
    if (continuesText || /\w/.test(text.charAt(at + found.length))) {
      throw cannotReplace("inside another URL or a longer word; it must be the whole link");
    }
    return url;
  });
}
