# frozen_string_literal: true

# Sends the newsletter with Action Mailer. ../newsletter.py describes the input and output.

require "logger"
require "action_mailer"
require "quell/client"

HTML = File.read(ARGV[0])

# Encodes messages as the SMTP delivery method does.
class Sink
  def self.sent = @sent ||= []
  def initialize(_settings) = super()
  def deliver!(mail) = Sink.sent << mail.encoded
end

# The newsletter.
class NewsMailer < ActionMailer::Base
  add_delivery_method :sink, Sink
  self.delivery_method = :sink

  def sale(to)
    # Without a Message-ID, the mail gem would look up this host's name.
    mail(from: "news@example.com", to:, subject: "Sale", message_id: "<#{to}>") do |format|
      format.text { render plain: "Hello" }
      format.html { render html: HTML.html_safe }
    end
  end
end

def cpu_seconds = Process.clock_gettime(Process::CLOCK_PROCESS_CPUTIME_ID)

Quell::Mailer.configure(unclassified: "marketing/news")
$stdout.sync = true
$stdin.each_line do |line|
  uses_quell, recipients = JSON.parse(line)
  Sink.sent.clear
  before = cpu_seconds
  recipients.each { |to| NewsMailer.sale(to).tap { _1.quell_checked = !uses_quell }.deliver_now }
  puts JSON.generate([cpu_seconds - before, Sink.sent.size, Sink.sent.last])
end
