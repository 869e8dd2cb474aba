-- A KumoMTA policy that checks each recipient with Quell. See Docs/sending/postfix.md.
-- It has not been run in KumoMTA.

local function quell_check(recipient)
  local ok, result = pcall(function()
    local url = kumo.http.build_url('http://127.0.0.1:8100/v1/check',
      {stream = 'marketing', topic = 'news', address = recipient.email})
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

kumo.on('smtp_server_rcpt_to', quell_check)
kumo.on('http_message_generated', function(message) quell_check(message:recipient()) end)
