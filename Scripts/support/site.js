// @ts-check
// The theme's search splits words at hyphens, and finds nothing for an option such as --to-zxid. So site_hooks.py
// indexes options with non-breaking hyphens, and this respells the queries on their way to the search's worker.

const send = Worker.prototype.postMessage;

/** @param {string} query */
function respelled(query) {
  return query.replace(/\B--[\w-]*/g, (option) => option.replaceAll("-", "\u2011"));
}

/** @param {{data?: unknown}} message Only a query has a string as its data. */
Worker.prototype.postMessage = function (message) {
  const query = message.data;
  send.call(this, typeof query === "string" ? { ...message, data: respelled(query) } : message);
};
