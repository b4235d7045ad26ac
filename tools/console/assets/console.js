// Optional: on a page with the switch "Update automatically", loads the page again and replaces its `data-live` parts.
const EVERY_MS = 2000;
const toggle = document.getElementById("updates");

function replace(part, fresh) {
  const isBeingCopied = !getSelection().isCollapsed && getSelection().containsNode(part, true);
  if (!fresh || isBeingCopied) return;
  for (const it of fresh.querySelectorAll("details")) it.open = document.getElementById(it.id)?.open ?? false;
  if (fresh.innerHTML === part.innerHTML) return;
  const key = (it) => it.href ?? it.id;
  const focused = part.contains(document.activeElement) && key(document.activeElement);
  part.replaceChildren(...fresh.childNodes);
  [...part.querySelectorAll("a, summary")].find((it) => key(it) === focused)?.focus({ preventScroll: true });
}

async function update() {
  let page;
  try {
    const response = await fetch(location.href, { signal: AbortSignal.timeout(15000) });
    page = new DOMParser().parseFromString(await response.text(), "text/html");
    if (response.status === 401) return location.reload();
  } catch {
    const problem = '<div id="problems"><p class="notice bad">The console does not answer. This page is out of date.</p></div>';
    page = new DOMParser().parseFromString(problem, "text/html");
  }
  if (!toggle.control.checked) return;
  for (const part of document.querySelectorAll("[data-live]")) replace(part, page.getElementById(part.id));
}

async function repeat() {
  if (!document.hidden && toggle.control.checked) await update();
  setTimeout(repeat, EVERY_MS);
}

if (toggle) {
  toggle.hidden = false;
  setTimeout(repeat, EVERY_MS);
}

// After a lost response, the back button loads an action's form again. As a new preview, it would take effect twice.
const fields = [...document.querySelectorAll("form[aria-label=Confirm] :is([name=request_id], [name=seen])")];
if (fields.length) {
  for (const field of fields) field.value = history.state?.[field.name] ?? field.value;
  history.replaceState(Object.fromEntries(fields.map((field) => [field.name, field.value])), "");
}
