// Unsubscribes first and then asks why, so that the survey never stands in the recipient's way.

import { html } from "quell";
import type { Context, Env, Html, Link } from "quell";

const REASONS = ["Too many messages", "Not relevant", "I never signed up", "Other"];

function page(title: string, content: Html, status = 200): Response {
  return new Response(html`<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title}</title>
<style>
  :root { color-scheme: light dark; font: 1.0625rem/1.5 system-ui, sans-serif; }
  html { background: Canvas; color: CanvasText; }
  main { max-width: 32rem; margin: 4vh auto; padding: 0 1rem; }
  label, button { display: block; margin: .75rem 0; }
  input, button { font: inherit; padding: .5rem 1rem; }
</style>
<main>
<h1>${title}</h1>
${content}
</main>`, { status });
}

const question = (link: Link): Html => html`<form method="post">
  ${link.state.subscription === "stopped" && html`<p>You are already unsubscribed.</p>`}
  <input type="hidden" name="confirm" value="1">
  <button>Unsubscribe from ${link.topicTitle ?? link.streamTitle ?? link.tenant}</button>
  <button name="scope" value="all">Stop all mail from ${link.tenant}</button>
</form>`;

// The field `quell-form` tells the node that this form is not a one-click opt-out.
// 300 characters take at most 900 bytes, which leaves room for the reason.
const survey = (link: Link): Html => html`<form method="post">
  <input type="hidden" name="quell-form" value="survey">
  <fieldset><legend>Why are you leaving?</legend>
    ${REASONS.map((why) =>
      html`<label><input type="radio" name="why" value="${why}" required> ${why}</label>`)}
  </fieldset>
  <label>Comment <input name="comment" maxlength="300"></label>
  <button>Send</button>
</form>
${link.outcome === "confirmed" && html`<form method="post">
  <input type="hidden" name="confirm" value="1">
  <button name="scope" value="all">Stop all mail from ${link.tenant}</button>
</form>`}
<form method="post"><button name="undo" value="${link.undoToken}">Undo</button></form>`;

export default {
  async fetch(request: Request, _env: Env, { link }: Context): Promise<Response> {
    switch (link.outcome) {
      case "bad-token":
        return page("This link is not valid", html`<p>Use the link in a newer message.</p>`, 404);
      case "one-click":
        return new Response("You are unsubscribed.\n");
      case "confirmed": case "confirmed-all": case "chosen":
        return page("You are unsubscribed", survey(link));
      case "form": {
        const form = await request.formData();
        const answer = [form.get("why"), form.get("comment")].filter(Boolean).join(": ");
        if (link.attachFeedback(answer)) return page("Thank you", html``);
        return page("Your answer was not saved", html`<p>It was empty or too long.</p>`);
      }
      case "undone":
        return page("Your unsubscribe was undone", html`${
          link.stillStopped && html`<p>Another opt-out still stops this mail.</p>`}`);
      case "undo-refused":
        return page("It is too late to undo", html`<p>You are still unsubscribed.</p>`);
      default:
        return page("Unsubscribe?", question(link));
    }
  },
};
