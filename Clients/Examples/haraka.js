// A Haraka plugin that checks the recipients of the senders in SENDERS with Quell. It defers list
// mail that another sender submits. See README.md. Its test runs it in a stand-in.
// It uses the module `http`, because Haraka's sandbox has no `fetch`.
/* eslint-env node */
/* global DENY, DENYSOFT */

const http = require('http')
const {json} = require('stream/consumers')

// The first pattern that matches the envelope sender applies.
const SENDERS = [
  [/^news@example\.com$/i, 'stream=marketing&topic=news'],
  [/^news-bounces.*@lists\.example\.com$/i, 'stream=marketing&topic=news'],
  [/^orders@example\.com$/i, 'stream=transactional'],
  [/^help@example\.com$/i, 'skip'],
]

const text = mailbox => typeof mailbox.address === 'function' ? mailbox.address() : mailbox.address

const queryFor = sender => (SENDERS.find(([pattern]) => pattern.test(sender)) || [])[1]

function check(query, address) {
  const url = `http://127.0.0.1:8100/v1/check?${query}&address=${encodeURIComponent(address)}`
  const headers = {Authorization: `Bearer ${process.env.QUELL_API_KEY}`}
  return new Promise((resolve, reject) => {
    const request = http.get(url, {headers, timeout: 5000}, response => resolve(json(response)))
    request.on('timeout', () => request.destroy(new Error('timeout'))).on('error', reject)
  }).then(body => body.results[0])
}

exports.hook_rcpt = async function (next, connection, [recipient]) {
  const query = queryFor(text(connection.transaction.mail_from))
  if (!query || query === 'skip') return next()
  let result
  try {
    result = await check(query, text(recipient))
  } catch {
    result = {decision: 'unknown'}
  }
  if (result.decision === 'allow') return next()
  if (result.decision === 'deny' && !result.not_before) return next(DENY, 'Quell: suppressed')
  next(DENYSOFT, 'Quell: try again later')
}

exports.hook_data_post = function (next, {relaying, transaction: {header, mail_from: from}}) {
  const isBulk = header.get('list-unsubscribe') || header.get('list-id') ||
    /bulk/i.test(header.get('precedence'))
  if (!relaying || !isBulk || !text(from) || queryFor(text(from))) return next()
  next(DENYSOFT, 'Quell: add this sender of list mail to SENDERS')
}
