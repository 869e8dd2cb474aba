-- A KumoMTA policy that checks the recipients of the senders in SENDERS with Quell. It defers other
-- senders' list mail. See README.md. It has no test, and has not been run in KumoMTA.

local kumo = require 'kumo'

-- The first Lua pattern that matches the envelope sender, in lower case, applies.
local SENDERS = {
  {pattern = '^news@example%.com$', stream = 'marketing', topic = 'news'},
  {pattern = '^news%-bounces.*@lists%.example%.com$', stream = 'marketing', topic = 'news'},
  {pattern = '^orders@example%.com$', stream = 'transactional', topic = '*'},
  {pattern = '^help@example%.com$', stream = 'skip'},
}

local function rule_for(sender)
  for _, rule in ipairs(SENDERS) do
    if sender:lower():match(rule.pattern) then return rule end
  end
end

local function quell_check(sender, recipient)
  local rule = rule_for(sender)
  if not rule or rule.stream == 'skip' then return end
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

local function quell_require_rule(message)
  local function header(name) return message:get_first_named_header_value(name) end
  local sender = message:sender().email
  if sender == '' or rule_for(sender) then return end
  if header('List-Unsubscribe') or header('List-Id')
      or (header('Precedence') or ''):lower():find('bulk') then
    kumo.reject(451, '4.7.1 Quell: add this sender of list mail to SENDERS')
  end
end

kumo.on('smtp_server_mail_from', function(sender, conn_meta)
  conn_meta:set_meta('quell_sender', sender.email)
end)
kumo.on('smtp_server_rcpt_to', function(recipient, conn_meta)
  quell_check(conn_meta:get_meta('quell_sender'), recipient.email)
end)
kumo.on('smtp_server_message_received', function(message)
  quell_require_rule(message)
end)
kumo.on('http_message_generated', function(message)
  quell_require_rule(message)
  quell_check(message:sender().email, message:recipient().email)
end)
