// The list of pages, and the start of the console. This script comes last.

const pages = {
  health: { title: "Health", content: health, isLive: true },
  traffic: { title: "Traffic", content: traffic, isLive: true },
  deliverability: { title: "Deliverability", content: deliverability },
  person: { title: "Recipient", content: person },
  addresses: { title: "Suppression list", content: suppressionList },
  functions: { title: "Functions", content: functions, isLive: true },
  lists: { title: "Lists", content: lists },
  voters: { title: "Voters and repair", content: voters, isLive: true },
};

addEventListener("hashchange", () => viewer && turn());
// A hidden tab does not refresh.
document.addEventListener("visibilitychange", () => {
  markAge();
  if (!document.hidden && visit?.page.isLive) fill(visit);
});
setInterval(markAge, 1000);
watchReadiness();
place("skip").addEventListener("click", (event) => {
  event.preventDefault();
  place("title").focus();
});
begin();
