# frozen_string_literal: true

module Quell
  module Mailer
    # Builds the copies that the delivery method gets, and leaves the original unchanged.
    class Copies
      def initialize(mail)
        @mail = mail
        @fields = ProviderFields.new(mail)
      end

      # The decoded text and HTML, without attachments.
      def texts = @texts ||= bodies(@mail).map { |part| part.body.decoded }

      def needs_link?
        texts.any? { |text| Placeholder.found_in?(text) } || @fields.with_placeholder.any?
      end

      def validate(skipped)
        raise Placeholder.error("in mail that is sent without a check") if skipped && needs_link?

        texts.each { |text| Placeholder.replace(text, "") }
        @fields.validate
        refuse_in_headers(@mail, skipped ? "" : "List-Unsubscribe")
        dkim = @mail["DKIM-Signature"]
        return unless (needs_link? && (dkim || @mail.mime_type == "multipart/signed")) ||
                      /x-quell-/i.match?(dkim.to_s)

        raise InvalidMessage.new("header", "cannot change a signed message; sign it later")
      end

      def build(addresses, url, headers)
        copy = duplicate(@mail)
        copy.quell_checked = true
        copy.header.fields.delete_if { |field| field.name.downcase.start_with?(Plan::PREFIX) }
        fields = ProviderFields.new(copy)
        fields.narrow(addresses)
        headers = headers.except("List-Id") if fields.headers.any? { _1.first.casecmp?("List-Id") }
        headers.each { |name, value| replace_header(copy, name, value) }
        fields.override_headers(headers)
        fields.insert_link(url)
        refuse_in_headers(copy, "")
        bodies(copy).zip(texts) do |part, text|
          next unless Placeholder.found_in?(text)

          replace_header(part, "Content-Transfer-Encoding", nil)
          charset = part.body.charset
          encoding = part.body.raw_source.encoding
          part.body = Placeholder.replace(text, url).force_encoding(encoding)
          part.body.charset = charset
        end
        copy
      end

      # Providers' APIs deliver to the addresses in the headers, and most require one in To.
      def narrow_headers(copy, addresses)
        kept = %w[To Cc Bcc].to_h do |name|
          entries = copy[name]&.addrs.to_a.select { |one| addresses.include?(one.address) }
          [name, entries.map(&:to_s)]
        end
        kept["To"] = [kept.values.flatten.first || addresses.first] if addresses.one?
        kept["Cc"] = kept["Bcc"] = [] if addresses.one?
        kept.each { |name, entries| replace_header(copy, name, (entries if entries.any?)) }
      end

      private

      def bodies(part)
        return part.parts.flat_map { |one| bodies(one) } if part.parts.any?

        !part.attachment? && (part.mime_type || "text/").start_with?("text/") ? [part] : []
      end

      # `dup` keeps what providers' gems store on a message, but shares the parts.
      def duplicate(part)
        body = part.body.dup
        parts = part.parts.to_a.map { |one| duplicate(one) }
        body.instance_variable_set(:@parts, Mail::PartsList.new(parts))
        part.dup.tap do |copy|
          copy.instance_variable_set(:@body, body)
          %i[@text_part @html_part].each { |name| copy.instance_variable_set(name, nil) }
        end
      end

      def replace_header(part, name, value)
        part.header.fields.delete_if { |field| field.name.casecmp?(name) }
        part.header[name] = value if value
      end

      def refuse_in_headers(mail, except)
        found, = ProviderFields.new(mail).headers.find do |name, value|
          !name.casecmp?(except) && Placeholder.found_in?(value)
        end
        raise Placeholder.error("in the header #{found}") if found
      end
    end
  end
end
