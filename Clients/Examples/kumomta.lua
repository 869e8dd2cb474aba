-- A KumoMTA policy that checks the recipients of the senders in SENDERS with Quell. Other mail is
-- not checked. See Docs/sending/postfix.md. No test runs it, and it has not been run in KumoMTA.

local kumo = require 'kumo'

-- The first Lua pattern that matches the envelope sender, in lower case, applies.
local SENDERS = {
  {pattern = '^news@example%.com$', stream = 'marketing', topic = 'news'},
  {pattern = '^news%-bounces.*@lists%.example%.com$', stream = 'marketing', topic = 'news'},
  {pattern = '^orders@example%.com$', stream = 'transactional', topic = '*'},
}

local function rule_for(sender)
  for _, rule in ipairs(SENDERS) do
    if sender:lower():match(rule.pattern) then return rule end
  end
end

local function quell_check(sender, recipient)
  local rule = rule_for(sender)
  if not rule then return end
  local ok, result = pcall(function()
    local url = kumo.http.build_url('http://127.0.0.1:8100/v1/check',
      {stream = rule.stream, topic = rule.topic, address = recipient})
    local request = kumo.http.build_client({timeout = '5s'}):get(url)
    local response = request:bearer_auth(os.getenv('QUELL_API_KEY')):send()
    return assert(kumo.serde.json_parse(response:text()).results[1])
  end)
  if ok and result.decision == 'allow' then return end
  if ok and result.decision == 'deny' and not result.not_before then
    kumo.reject(554, '5.7.1 Quell: suppressed')
  end
  kumo.reject(451, '4.3.0 Quell: try again later')
end

kumo.on('smtp_server_mail_from', function(sender, conn_meta)
  conn_meta:set_meta('quell_sender', sender.email)
end)
kumo.on('smtp_server_rcpt_to', function(recipient, conn_meta)
  quell_check(conn_meta:get_meta('quell_sender'), recipient.email)
end)
kumo.on('http_message_generated', function(message)
  quell_check(message:sender().email, message:recipient().email)
end)
