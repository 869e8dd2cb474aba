// A branded preference page. The node stores the recipient's choice; this code only shows it.

import { html } from "quell";
import type { Context, Env, Html, Link, PageState } from "quell";
import logo from "./logo.svg";
import style from "./style.css";

// `html` escapes every value, so a topic's title stays text. `html.raw` is for your own files.
function frame(link: Link, title: string, content: Html, status = 200): Response {
  return new Response(html`<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title}</title>
<style>${html.raw(style)}</style>
<header><img src="${logo}" alt="" width="48" height="48"><bdi>${link.tenant}</bdi></header>
<main><h1>${title}</h1>${content}</main>`, { status });
}

const notice = (text: string): Html => html`<p class="notice" role="status">${text}</p>`;
const back = html`<p><a href="?preferences">Back to your preferences</a></p>`;

// The node stops each topic that is in `had` and not in `send`. A link cannot resubscribe.
const topics = ({ choices, signUpUrl }: PageState): Html => html`<form method="post">
  <input type="hidden" name="had" value="${choices.map(({ id }) => id).join("")}">
  <fieldset><legend>Send me these topics</legend>
    ${choices.map(({ id, title, description, subscription }) => html`<label>
      <input type="checkbox" name="send" value="${id}"
        ${subscription === "stopped" ? "disabled" : "checked"}>
      <span><bdi>${title}</bdi>
        ${description && html`<small><bdi>${description}</bdi></small>`}
        ${subscription === "stopped" && html`<small>Unsubscribed</small>`}</span>
    </label>`)}
  </fieldset>
  <button class="primary" name="choice" value="topics">Save my choices</button>
  ${signUpUrl && choices.some(({ subscription }) => subscription === "stopped")
    && html`<a href="${signUpUrl}">Sign up again</a>`}
</form>`;

const overview = (state: PageState): Html => html`
  ${state.subscription === "unknown"
    && notice("We cannot show your choices right now. What you have stopped stays stopped.")}
  ${state.allStopped && state.canPause && notice("You have unsubscribed from all our mail.")}
  ${state.blocked && notice("We cannot deliver mail to your address at the moment.")}
  ${state.pausedUntil && notice(`Your mail is paused until ${state.pausedUntil}.`)}
  ${state.choices.length > 0 && topics(state)}
  <h2>Need a break?</h2>
  <form method="post">
    ${state.canPause && !state.allStopped
      && html`<button name="choice" value="pause">Pause for 30 days</button>`}
    <button name="choice" value="all">Unsubscribe from everything</button>
  </form>`;

function result(link: Link, form: FormData): Html {
  if (form.get("choice") === "all") return notice("You have unsubscribed from all our mail.");
  if (form.get("choice") === "pause") {
    return notice(`We have paused ${link.streamTitle ?? "our mail"} for 30 days.`);
  }
  const had: string[] = form.getAll("had").join("").match(/.{8}/g) ?? [];
  const stopped = link.state.choices.filter(({ id }) => form.has("had")
    ? had.includes(id) && !form.getAll("send").includes(id) : form.getAll("topic").includes(id));
  return html`<p>We will no longer send you:</p>
    <ul>${stopped.map(({ title }) => html`<li><bdi>${title}</bdi></li>`)}</ul>`;
}

export default {
  async fetch(request: Request, _env: Env, { link }: Context): Promise<Response> {
    const page = (title: string, content: Html, status?: number): Response =>
      frame(link, title, content, status);
    switch (link.outcome) {
      case "bad-token":
        return page("This link is not valid", notice("Try a newer message."), 404);
      case "one-click": case "confirmed": case "confirmed-all":
        return page("You are unsubscribed", back);
      case "chosen":
        return page("Your choice is saved", html`${result(link, await request.formData())}
          <form method="post"><button name="undo" value="${link.undoToken}">Undo</button></form>
          ${back}`);
      case "undone":
        return page("Your choice was undone", html`${
          link.stillStopped && notice("Another opt-out may still stop this mail.")}${back}`);
      case "undo-refused":
        return page("It is too late to undo", html`${notice("Nothing has changed.")}${back}`);
      default:
        return page("Email preferences", html`${
          request.method === "POST" && notice("Nothing has changed.")}${overview(link.state)}`);
    }
  },
};
