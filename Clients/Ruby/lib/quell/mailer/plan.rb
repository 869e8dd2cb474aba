# frozen_string_literal: true

module Quell
  module Mailer
    # Reads a message's stream and recipients. It finds mistakes before any request, so that they
    # spend no frequency cap, and so that observe mode can report them.
    class Plan
      PREFIX = "x-quell-"
      HEADERS = %w[stream topic tag message ref attributes].freeze

      # `stream` is nil for mail that is skipped.
      attr_reader :envelope, :recipients, :stream, :topic, :attributes, :copies

      def initialize(mail, settings)
        @mail = mail
        @settings = settings
        @fields = ProviderFields.new(mail)
        @envelope = mail.smtp_envelope_to.map(&:to_s)
        @recipients = (@envelope + @fields.recipients).uniq { |one| one.b.downcase }
        @copies = Copies.new(mail)
      end

      # Raises InvalidMessage if enforcement must refuse the message.
      def read
        read_headers
        choose_stream
        copies.validate(stream.nil?)
        if stream && @mail.errors.any? { |name, *| /\A(to|b?cc)\z/i.match?(name) }
          raise InvalidMessage.new("header", "To, Cc or Bcc is not a valid list of addresses")
        end

        refuse_unchecked_recipients { marketing? } if stream
        self
      end

      # Such recipients would get marketing mail after opting out, or another person's link.
      # The block returns whether the stream's class is marketing.
      def refuse_unchecked_recipients
        field = @fields.unchecked_recipients
        return unless field && (copies.needs_link? || yield)

        raise InvalidMessage.new("recipients",
                                 "cannot check the recipients in #{field}; use To, Cc or Bcc")
      end

      def header(name) = @headers[name]

      def sender = @mail.quell_origins&.first || "Mail"

      # The external ID belongs to the only address in To.
      def ref_for(address)
        header("ref") if recipients.one? || @mail.to_addrs.uniq == [address]
      end

      # The fields for POST /v1/observe.
      def observation
        read
        stream ? { rule:, stream:, topic: } : { rule:, outcome: "skip" }
      rescue InvalidMessage => e
        @settings.warn("would refuse a message of #{sender}: #{e.message}")
        { rule: e.kind == "stream" ? rule : "error: #{e.kind} in #{sender}", outcome: "error" }
      end

      private

      def rule = @rule || "unclassified: #{sender}"

      # The node returns the stream's class even for an invalid address, which spends no cap.
      def marketing?
        answers = @settings.client.prepare([""], stream:, deadline: @settings.fail_open_after)
        answers.all.first.stream_class == "marketing"
      end

      def refuse_header(text) = raise(InvalidMessage.new("header", text))

      def read_headers
        @headers = {}
        @mail.header.fields.each do |field|
          name = field.name.downcase.delete_prefix!(PREFIX) or next
          refuse_header("unknown header #{field.name}") unless HEADERS.include?(name)
          value = field.decoded.to_s.strip
          next if value.empty?

          refuse_header("#{field.name} has two values") if (@headers[name] ||= value) != value
        end
        unless /\A[^@]{0,64}\z/.match?(header("ref").to_s.b)
          refuse_header("X-Quell-Ref takes at most 64 bytes, and no address")
        end
        @attributes = header("attributes")&.split(";")&.to_h do |pair|
          refuse_header("X-Quell-Attributes takes `a=1; b=2`") unless pair.include?("=")
          pair.split("=", 2).map(&:strip)
        end
      end

      def choose_stream
        @rule, target = configured_target
        @stream, @topic = parse(target) unless %w[skip refuse].include?(target)
        if header("stream")
          @rule = "message"
          named, topic = parse(header("stream"))
          @topic = topic if topic || named != @stream
          @stream = named
        end
        @topic = header("topic") || @topic
        return if stream || (target == "skip" && !@topic)

        raise InvalidMessage.new("stream", "#{sender} names no stream; add it to `mailers`")
      end

      def configured_target
        target = @settings.classify&.call(@mail)
        return ["callback", target.to_s] if target

        name = @mail.quell_origins&.find { |one| @settings.mailers.key?(one) }
        [name, @settings.mailers.fetch(name, @settings.unclassified)]
      end

      def parse(target)
        Settings::TARGET.match(target)&.captures or
          raise InvalidMessage.new("stream", "`#{target}` is not STREAM or STREAM/TOPIC")
      end
    end
  end
end
