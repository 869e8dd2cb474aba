// A Haraka plugin that checks each recipient with Quell. See Docs/sending/postfix.md.
// It uses the module `http`, because Haraka's sandbox has no `fetch`.
/* eslint-env node */
/* global DENY, DENYSOFT */

const http = require('http')
const {json} = require('stream/consumers')

function check(address) {
  const url = `http://127.0.0.1:8100/v1/check?stream=marketing&topic=news&address=${encodeURIComponent(address)}`
  const headers = {Authorization: `Bearer ${process.env.QUELL_API_KEY}`}
  return new Promise((resolve, reject) => {
    const request = http.get(url, {headers, timeout: 5000}, response => resolve(json(response)))
    request.on('timeout', () => request.destroy(new Error('timeout'))).on('error', reject)
  }).then(body => body.results[0])
}

exports.hook_rcpt = async function (next, connection, [recipient]) {
  let result
  try {
    result = await check(typeof recipient.address === 'function' ? recipient.address() : recipient.address)
  } catch {
    result = {decision: 'unknown'}
  }
  if (result.decision === 'allow') return next()
  if (result.decision === 'deny' && !result.not_before) return next(DENY, 'Quell: suppressed')
  next(DENYSOFT, 'Quell: try again later')
}
