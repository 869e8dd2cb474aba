# frozen_string_literal: true

# Delivery methods for mailer.rb: Postmark's own, and stand-ins for the gems that Debian lacks.
# A stand-in reads the same parts of a message as its gem, and stores the provider's ID in the same
# place. All of them post Postmark's form of request to the test's server.

require "net/http"
require "postmark"

Mail::Message.attr_accessor :mailgun_headers, :mailgun_variables, :mailgun_recipient_variables,
                            :mailgun_template_variables

# What the stand-ins share.
class StandIn
  attr_reader :settings

  def initialize(settings)
    @settings = settings
  end

  private

  # Returns the provider's ID.
  def post(mail, headers, to: mail.destinations, values: nil)
    body = { To: to.join(", "), TextBody: (mail.text_part || mail).decoded, TemplateModel: values,
             Headers: headers.map { |name, value| { Name: name, Value: value } } }
    url = URI("http://#{settings[:host]}:#{settings[:port]}/")
    response = Net::HTTP.post(url, JSON.generate(body))
    @status = response.code.to_i
    [420, 429].include?(@status) ? throttled : JSON.parse(response.body).fetch("MessageID")
  end

  def throttled = raise(self.class::ERROR, "Slow down")

  def given(mail, name) = mail[name]&.unparsed_value

  def plain_headers(mail) = mail.header_fields.to_h { [_1.name, _1.value] }.except("headers")
end

# resend: remembers the first message's headers, and lets the hash in `headers` override them.
# It passes on the unparsed value of any other field, such as `template`.
class ResendStandIn < StandIn
  ERROR = RateLimitExceededError = Class.new(StandardError)

  def deliver!(mail)
    @remembered ||= plain_headers(mail)
    own = given(mail, :headers).to_h.transform_keys(&:to_s)
    mail.message_id = post(mail, @remembered.merge(own), values: given(mail, :template))
  end
end

# mailgun-ruby: sends `mailgun_headers` as well as the message's headers.
class MailgunStandIn < StandIn
  ERROR = CommunicationError = Class.new(StandardError) { attr_accessor :code }

  def throttled = raise(ERROR.new.tap { _1.code = @status })

  def deliver!(mail)
    headers = mail.mailgun_headers.to_h.merge(plain_headers(mail))
    values = mail.mailgun_variables || mail.mailgun_recipient_variables ||
             mail.mailgun_template_variables
    mail.message_id = post(mail, headers, values:)
  end
end

# aws-actionmailer-ses, with version 1 of the API: sends the encoded message to its envelope.
class SesStandIn < StandIn
  ERROR = Throttling = Class.new(StandardError)

  def deliver!(mail)
    headers = Mail.new(mail.to_s).header_fields.map { [_1.name, _1.value] }
    mail.header[:ses_message_id] = post(mail, headers, to: destinations(mail))
  end

  def destinations(mail) = mail.smtp_envelope_to
end

# With version 2, an explicit envelope takes the place of To, but not of Cc and Bcc.
class SesV2StandIn < SesStandIn
  ERROR = TooManyRequestsException = Class.new(StandardError)

  def destinations(mail)
    [*(mail.instance_variable_get(:@smtp_envelope_to) || mail.to), *mail.cc, *mail.bcc]
  end
end

# An application's own method for SES's templates, which returns the SDK's response. Each entry also
# goes to the recipients in Bcc.
class SesBulkStandIn < StandIn
  Entry = Struct.new(:status)

  def deliver!(mail)
    entries = mail.to.map do |address|
      Entry.new(post(mail, {}, to: [address, *mail.bcc]) ? "SUCCESS" : "ACCOUNT_THROTTLED")
    end
    Struct.new(:bulk_email_entry_results).new(entries)
  end

  def throttled = nil
end

# sparkpost_rails: its error has SparkPost's own code, and no HTTP status.
class SparkPostStandIn < StandIn
  ERROR = DeliveryException = Class.new(StandardError) { def service_code = "2101" }

  def deliver!(mail) = post(mail, plain_headers(mail))
end

module SendGridActionMailer
  # Sends only the headers in `headers`, and a further message for each of the `personalizations`.
  # The application finds the ID in the response, which is also the only sign of an error.
  class DeliveryMethod < StandIn
    Response = Struct.new(:status_code, :id) { def to_s = id }

    def deliver!(mail)
      entries = given(mail, :personalizations).to_a.map(&:deep_stringify_keys)
      entries << { "to" => mail.destinations.map { { "email" => _1 } } } if mail.destinations.any?
      responses = entries.map do |entry|
        people = entry.fetch("to") + entry.values_at("cc", "bcc").flat_map(&:to_a)
        post(mail, given(mail, :headers).to_h.merge(entry["headers"].to_h),
             to: people.map { _1["email"] },
             values: entry["dynamic_template_data"] || given(mail, :dynamic_template_data))
      end
      settings[:return_response] ? Response.new(@status.to_s, responses.first) : self
    end

    def throttled = nil
  end
end

PROVIDERS = { "postmark" => Mail::Postmark, "resend" => ResendStandIn, "mailgun" => MailgunStandIn,
              "ses" => SesStandIn, "ses_v2" => SesV2StandIn, "ses_bulk" => SesBulkStandIn,
              "sparkpost" => SparkPostStandIn,
              "sendgrid" => SendGridActionMailer::DeliveryMethod }.freeze
